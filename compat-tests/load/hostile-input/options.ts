/** The options and limits of both test files. */
import { isShort, suiteOptions } from '../../harness/suite.ts';

export const options = suiteOptions({
  /** Selects the attacks whose name contains this text. */
  attack: { type: 'string', default: '' },
  /** A file to which the results are written as a Markdown table. */
  table: { type: 'string' },
  /** Prints each attack. */
  verbose: { type: 'boolean' },
  /** How much of the schema registry to fill. */
  mib: { type: 'string', default: '120' },
  /** The CPU time after which a registry request is abandoned, because a lookup can take minutes in short steps. */
  'abandon-ms': { type: 'string', default: '2000' },
});

/**
 * The threat model rules out stalls of several seconds, but not delays of a second or two
 * (docs/reference/security.md).
 */
export const waitLimitMs = 2000;
/** How much one attack on a feature may add to the memory of a new broker: 500 MB. */
export const growthLimitMib = 476;

export const isSelected = (name: string): boolean =>
  !isShort || /JoinGroup|DescribeGroups|\/produce|aliases/.test(name);
