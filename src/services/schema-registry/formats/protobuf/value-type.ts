import type { ValueType } from '../format.ts';
import { type FieldPlan, fieldOf, type MessagePlan, messagePlanOf, type ValuePlan } from './plan.ts';

const KINDS: Partial<Record<ValuePlan['kind'], string>> = {
  bool: 'boolean',
  enum: 'integer',
  float: 'number',
  double: 'number',
};
const TIMESTAMP = { name: 'timestamp', digits: 9, isText: true } as const;
const UNTYPED: ValueType = { kinds: [], names: [], child: () => UNTYPED };

export function messageType(plan: MessagePlan): ValueType {
  const { wellKnown, fields, names, named } = plan;
  if (wellKnown === undefined) {
    const child = (name: string): ValueType => fieldType(named[names.all.indexOf(name)]);
    return { kinds: ['object'], names: fields.map(({ name }) => name), child };
  }
  if (wellKnown === 'Timestamp') return { ...UNTYPED, kinds: [wellKnown], time: TIMESTAMP };
  if (wellKnown === 'Value') return { ...UNTYPED, kinds: ['string'] };
  return wellKnown.endsWith('Value') ? fieldType(fieldOf(plan, 1)) : { ...UNTYPED, kinds: [wellKnown] };
}

function fieldType(field: FieldPlan | undefined): ValueType {
  if (field === undefined) return UNTYPED;
  const { value, isRepeated, isRequired } = field;
  const item =
    value.kind === 'message'
      ? messageType(messagePlanOf(value))
      : { ...UNTYPED, kinds: [KINDS[value.kind] ?? value.kind] };
  const type = isRepeated ? { ...UNTYPED, child: () => item } : item;
  // In Protobuf's JSON mapping, null leaves a field unset.
  return isRequired ? type : { ...type, kinds: [...type.kinds, 'null'] };
}
