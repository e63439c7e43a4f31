/** Samsa's own oxlint rules, which keep several things from being packed into one statement or line. */

/** @import { Expression, Node, SpreadElement, VariableDeclarator } from 'oxc-parser' */
/** @typedef {{ report(problem: { node: Node, message: string }): void }} Context */

/** @param {Expression | null} node */
function isFixedList(node) {
  if (node?.type === 'TSAsExpression') return isFixedList(node.expression);
  return node?.type === 'ArrayExpression' && node.elements.every((element) => element?.type !== 'SpreadElement');
}

const noTupleDeclaration = {
  /** @param {Context} context */
  create: (context) => ({
    /** @param {VariableDeclarator} node */
    VariableDeclarator(node) {
      if (node.id.type === 'ArrayPattern' && isFixedList(node.init)) {
        context.report({ node, message: 'Declare one variable per statement.' });
      }
    },
  }),
};

const noLiteralSpread = {
  /** @param {Context} context */
  create: (context) => ({
    /** @param {SpreadElement} node */
    SpreadElement(node) {
      if (node.argument.type === 'ObjectExpression' || node.argument.type === 'ArrayExpression') {
        context.report({ node, message: 'List the items directly, instead of spreading a literal.' });
      }
    },
  }),
};

export default {
  meta: { name: 'samsa' },
  rules: { 'no-tuple-declaration': noTupleDeclaration, 'no-literal-spread': noLiteralSpread },
};
