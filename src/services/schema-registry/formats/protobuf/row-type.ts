import type { CellType, RowType } from '../format.ts';
import { fieldOf, type MessagePlan, messagePlanOf, type ValuePlan } from './plan.ts';

const CELL_KINDS: Partial<Record<ValuePlan['kind'], string>> = { bool: 'boolean', float: 'number', double: 'number' };
const WRAPPER = /^(?:Bool|Bytes|Double|Float|U?Int(?:32|64)|String)Value$/;

/** Describes the fields of a message for the conversion of CSV cells. */
export function rowTypeOf({ fields, names }: MessagePlan): RowType {
  return {
    fields: fields.map(({ index, value, isRequired, isNullable }) => {
      const { kinds, time } = cellType(value);
      // In Protobuf's JSON mapping, null leaves a field unset.
      const canBeUnset = !isRequired && !isNullable;
      return {
        names: [names.all[index]!, names.all[fields.length + index]!],
        type: { kinds: canBeUnset ? [...kinds, 'null'] : kinds, time },
      };
    }),
    whole: { kinds: [] },
  };
}

function cellType(value: ValuePlan): CellType {
  if (value.kind !== 'message') return { kinds: [CELL_KINDS[value.kind] ?? value.kind] };
  if (!value.type.fullName.startsWith('.google.protobuf.')) return { kinds: [] };

  const plan = messagePlanOf(value);
  if (plan.wellKnown === 'Timestamp') return { kinds: [], time: { name: 'timestamp', digits: 9 } };
  return WRAPPER.test(plan.wellKnown ?? '') ? cellType(fieldOf(plan, 1).value) : { kinds: [] };
}
