import { array, float64, int32, type StructIn, type StructOut, string, struct } from '../../schema/table.ts';
import type { FindingAction } from '../advice.ts';
import type { ApplicationFinding, FindingCode } from '../diagnostics.ts';
import { NULLABLE, nanToNull, nullToNaN, oneOf, samsaApi, truncated } from './define.ts';
import { suggestedCommand, withoutOverlong } from './suggested-commands.ts';

const action = {
  type: oneOf<FindingAction['type']>('0+'),
  groupId: string('0+'),
  topic: string('0+'),
  partition: int32('0+'),
  offset: float64('0+'),
};

const finding = {
  code: oneOf<FindingCode>('0+'),
  status: oneOf<ApplicationFinding['status']>('0+'),
  text: string('0+'),
  advice: string('0+'),
  commands: array('0+', suggestedCommand),
  action: struct('0+', action, NULLABLE),
  clientId: string('0+', NULLABLE),
  library: string('0+', NULLABLE),
  groupId: string('0+', NULLABLE),
  transactionalId: string('0+', NULLABLE),
  topic: string('0+', NULLABLE),
  partition: float64('0+'),
  offset: float64('0+'),
  topics: array('0+', 'string'),
  sinceMs: float64('0+'),
};

/** Lists the mistakes that the receiving broker has found in applications. See `ApplicationFinding`. */
export const DESCRIBE_FINDINGS = samsaApi({
  name: 'DescribeFindings',
  versions: '0',
  request: {},
  response: { findings: array('0+', finding) },
});

export function findingToWire(found: ApplicationFinding): StructIn<typeof finding> {
  return {
    ...found,
    text: truncated(found.text),
    advice: truncated(found.advice),
    commands: withoutOverlong(found.commands),
    partition: nullToNaN(found.partition),
    offset: nullToNaN(found.offset),
  };
}

export function findingFromWire(found: StructOut<typeof finding>): ApplicationFinding {
  return { ...found, partition: nanToNull(found.partition), offset: nanToNull(found.offset) };
}
