/** Implements `samsa acl list`, `samsa acl add` and `samsa acl remove`. */

import {
  type Acl,
  AclOperation,
  AclPermission,
  CLUSTER_NAME,
  PatternType,
  ResourceType,
  WILDCARD,
} from '../../../protocol/acls.ts';
import { describeAcls, namedAcl } from '../../admin/acls.ts';
import { prepareAclCreation, prepareAclDeletion } from '../../admin/changes/access.ts';
import { aclMistake } from '../../admin/rule-mistakes.ts';
import { UsageError } from './arguments.ts';
import { type ChangeFlags, runChange } from './change-command.ts';
import { byText } from './output.ts';
import type { Session } from './session.ts';

/** The command-line flags that filter ACLs. If a flag is omitted, the filter matches any value for that field. */
export interface AclFlags extends ChangeFlags {
  readonly topic?: string;
  readonly group?: string;
  readonly transactionalId?: string;
  readonly delegationToken?: string;
  readonly user?: string;
  readonly cluster?: boolean;
  readonly prefix?: boolean;
  readonly principal?: string;
  readonly host?: string;
  /** Operation names; each entry may be a comma-separated list. */
  readonly operation?: readonly string[];
  readonly deny?: boolean;
}

export async function listAcls({ cluster, output }: Session, flags: AclFlags): Promise<void> {
  const acls: Acl[] = [];
  for (const filter of filters(flags)) for (const acl of await describeAcls(cluster, filter)) acls.push(acl);
  printAcls(output, acls);
}

export function printAcls(output: Session['output'], acls: readonly Acl[]): void {
  const rows = acls.map(namedAcl);
  const columns = ['principal', 'permission', 'operation', 'resource', 'pattern', 'name', 'host'];
  output.table(
    rows.sort((a, b) => byText('principal')(a, b) || byText('name')(a, b)),
    columns,
  );
}

export async function addAcls(session: Session, flags: AclFlags): Promise<number> {
  const resource = resourceOf(flags);
  const { principal, host = WILDCARD } = flags;
  if (resource === undefined || principal === undefined || operationsOf(flags).length === 0) {
    throw new UsageError(
      'specify a resource, a principal and an operation, for example --topic orders --principal User:alice --operation read',
    );
  }
  const permissionType = flags.deny === true ? AclPermission.DENY : AclPermission.ALLOW;
  const acls = operationsOf(flags).map((operation) => ({
    resourceType: resource.type,
    resourceName: resource.name,
    patternType: flags.prefix === true ? PatternType.PREFIXED : PatternType.LITERAL,
    principal: principalOf(principal),
    host,
    operation: codeOf(AclOperation, operation, 'operation'),
    permissionType,
  }));
  const mistake = aclMistake(acls[0]!);
  if (mistake !== undefined) throw new UsageError(`no ACL was added: ${mistake}`);

  return runChange(session, flags, {
    prepare: () => prepareAclCreation(session.cluster, acls),
    isHarmless: true,
    report: (_, isApplied) => session.output.json({ added: isApplied ? acls.length : 0 }),
    done: () => `${acls.length} added`,
  });
}

export async function removeAcls(session: Session, flags: AclFlags): Promise<number> {
  const isOfAll = resourceOf(flags) === undefined && flags.principal === undefined;
  if (isOfAll && !flags.yes && !flags.dryRun) throw new UsageError('this would remove every ACL; confirm with --yes');
  const isEverything = isOfAll && operationsOf(flags).length === 0 && flags.host === undefined && flags.prefix !== true;
  const permission = isEverything ? AclPermission.ANY : AclPermission.ALLOW;
  return runChange(session, flags, {
    prepare: () => prepareAclDeletion(session.cluster, filters(flags, permission)),
    isHarmless: true,
    report: (outcome) => session.output.json({ removed: 0, ...outcome }),
    done: ({ removed }) => `${removed} removed`,
  });
}

/**
 * Builds ACL filters from the command-line flags.
 * @param permission the permission type to match, unless `--deny` is given
 */
function filters(flags: AclFlags, permission: number = AclPermission.ANY) {
  const resource = resourceOf(flags);
  const named = operationsOf(flags);
  const operations = named.length === 0 ? ['any'] : named;
  const literal = resource === undefined ? PatternType.ANY : PatternType.LITERAL;
  return operations.map((operation) => ({
    resourceTypeFilter: resource?.type ?? ResourceType.ANY,
    resourceNameFilter: resource?.name ?? null,
    patternTypeFilter: flags.prefix === true ? PatternType.PREFIXED : literal,
    principalFilter: flags.principal === undefined ? null : principalOf(flags.principal),
    hostFilter: flags.host ?? null,
    operation: codeOf(AclOperation, operation, 'operation'),
    permissionType: flags.deny === true ? AclPermission.DENY : permission,
  }));
}

function operationsOf({ operation = [] }: AclFlags): string[] {
  return operation.flatMap((text) => text.split(','));
}

function resourceOf(flags: AclFlags): { type: number; name: string } | undefined {
  const named = [
    { type: ResourceType.TOPIC, name: flags.topic },
    { type: ResourceType.GROUP, name: flags.group },
    { type: ResourceType.TRANSACTIONAL_ID, name: flags.transactionalId },
    { type: ResourceType.DELEGATION_TOKEN, name: flags.delegationToken },
    { type: ResourceType.USER, name: flags.user === undefined ? undefined : principalOf(flags.user) },
    { type: ResourceType.CLUSTER, name: flags.cluster === true ? CLUSTER_NAME : undefined },
  ].flatMap(({ type, name }) => (name === undefined ? [] : [{ type, name }]));
  if (named.length > 1) throw new UsageError('specify one resource at a time: --topic, --group, --cluster …');
  return named[0];
}

function principalOf(text: string): string {
  return text.includes(':') ? text : `User:${text}`;
}

/** Parses a name such as `describe-configs` or `DescribeConfigs`. */
export function codeOf(codes: Readonly<Record<string, number>>, text: string, what: string): number {
  const name = text
    .replaceAll('-', '_')
    .replaceAll(/([a-z])([A-Z])/g, '$1_$2')
    .toUpperCase();
  const code = codes[name];
  if (code === undefined) {
    const known = Object.keys(codes).filter((each) => each !== 'UNKNOWN');
    throw new UsageError(
      `'${text}' is not a valid ${what}: expected one of ${known.map((each) => each.toLowerCase()).join(', ')}`,
    );
  }
  return code;
}
