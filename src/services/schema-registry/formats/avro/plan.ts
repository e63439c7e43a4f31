/** What the encoder and the decoder need to know about each type, worked out once instead of for each value. */
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import type { JsonIndex } from '../bytes/json-index.ts';
import { Names } from '../bytes/names.ts';
import type { TimeType } from '../format.ts';
import { isBigDecimal, isUuid, scaleOf, timeTypeOf } from './logical.ts';
import { type AvroType, type Branches, branchesOf, branchName, type Field, partsOf } from './types.ts';

/** All plans have the same properties, whatever their kind, which keeps V8's access to them fast. */
export interface Plan {
  readonly type: AvroType;
  readonly kind: AvroType['kind'];
  /** See `partsOf`. */
  readonly children: Plan[];
  /** The names of a record's fields, an enum's symbols or a union's branches. */
  readonly names: Names;
  readonly fields: readonly Field[];
  /** The default values of the fields. The encoder fills them in when it first needs them. */
  readonly defaults: (JsonIndex | undefined)[];
  readonly branches: Branches;
  readonly time: TimeType | undefined;
  readonly isUuid: boolean;
  /** Whether the encoder refuses some values of the underlying type, which other producers may still have written. */
  readonly isRestricted: boolean;
  /** A decimal's number of digits after the point. */
  readonly scale: number | undefined;
}

const NO_NAMES = new Names([]);
const NO_BRANCHES = branchesOf([]);

export function planOf(root: AvroType): Plan {
  const plans = new Map<AvroType, Plan>();
  const find = (type: AvroType): Plan => getOrInsert(plans, type, () => withoutChildren(type));
  const plan = find(root);
  // The loop also visits the plans that it adds. A chain of named types can be too long for recursion.
  for (const { type, children } of plans.values()) for (const part of partsOf(type)) children.push(find(part));
  return plan;
}

function withoutChildren(type: AvroType): Plan {
  const time = timeTypeOf(type);
  return {
    type,
    kind: type.kind,
    children: [],
    names: namesOf(type),
    fields: type.kind === 'record' ? [...type.fields.values()] : [],
    defaults: [],
    branches: type.kind === 'union' ? branchesOf(type.branches) : NO_BRANCHES,
    time,
    isUuid: isUuid(type),
    isRestricted: time?.name === 'time' || (type.kind === 'string' && isUuid(type)) || isBigDecimal(type),
    scale: scaleOf(type),
  };
}

function namesOf(type: AvroType): Names {
  if (type.kind === 'record') return new Names([...type.fields.keys()]);
  if (type.kind === 'union') return new Names(type.branches.map(branchName));
  return type.kind === 'enum' ? new Names(type.symbols) : NO_NAMES;
}
