/** `kafka-acls`, for topics, groups, transactional IDs and the cluster. */
import {
  type Acl,
  AclOperation,
  AclPermission,
  aclCodeName,
  CLUSTER_NAME,
  PatternType,
  ResourceType,
} from '../../../protocol/acls.ts';
import { ALL_ACLS, createAcls, deleteAcls, describeAcls, filterFor } from '../../../src/admin/acls.ts';
import { codeOf } from '../../../src/cli/commands/acl.ts';
import { UsageError } from '../../../src/cli/commands/arguments.ts';
import { isConfirmed } from '../../../src/cli/commands/confirm.ts';
import type { Session } from '../../../src/cli/commands/session.ts';
import { CONNECTION, connectionOf, type Options, parseAction, print, type Tool, whenConnected } from './options.ts';

type Resource = Pick<Acl, 'resourceType' | 'resourceName' | 'patternType'>;

const { TOPIC, GROUP, TRANSACTIONAL_ID, CLUSTER } = ResourceType;
const RESOURCES = ['topic=', 'group=', 'transactional-id=', 'cluster', 'resource-pattern-type='];
/** The operations that each convenience option stands for, by resource type. */
const ROLES: Readonly<Record<string, Readonly<Record<number, string[]>>>> = {
  producer: { [TOPIC]: ['Write', 'Describe', 'Create'], [TRANSACTIONAL_ID]: ['Write', 'Describe'] },
  consumer: { [TOPIC]: ['Read', 'Describe'], [GROUP]: ['Read'] },
  idempotent: { [CLUSTER]: ['IdempotentWrite'] },
};
const ENTRIES = ['allow-principal=', 'allow-host=', 'deny-principal=', 'deny-host=', 'operation=', 'force'];
const ACTIONS = {
  list: { run: list, options: ['principal='] },
  add: { run: add, options: [...ENTRIES, ...Object.keys(ROLES)] },
  remove: { run: remove, options: [...ENTRIES, ...Object.keys(ROLES)] },
};

export const acls: Tool = (args, environment) => {
  const { action, options } = parseAction(args, [...CONNECTION, ...RESOURCES], ACTIONS);
  const resources = resourcesOf(options);
  if (resources.length === 0 && !options.has('list')) throw new UsageError('a resource such as --topic is required');
  if (options.has('consumer') && !options.has('group')) throw new UsageError('--consumer needs --group');
  for (const role of Object.keys(ROLES)) if (options.has(role)) options.oneOf([role, 'operation', 'deny-principal']);
  return whenConnected(connectionOf(options), environment, (session) => action.run(session, options, resources));
};

async function list(session: Session, options: Options, resources: readonly Resource[]): Promise<void> {
  const filters = resources.length > 0 ? resources.map(allAclsOf) : [ALL_ACLS];
  const found = (await Promise.all(filters.map((filter) => describeAcls(session.cluster, filter)))).flat();
  for (const principal of options.has('principal') ? options.all('principal') : [undefined]) {
    if (principal !== undefined) print(session, `ACLs for principal \`${principal}\``);
    const shown = found.filter((acl) => principal === undefined || acl.principal === principal);
    for (const [resource, entries] of Map.groupBy(shown, resourceText)) {
      print(session, `Current ACLs for resource \`${resource}\`:\n${entryLines(entries)}`);
    }
  }
}

async function add(session: Session, options: Options, resources: readonly Resource[]): Promise<void> {
  if (!hasPrincipals(options)) throw new UsageError('--add needs --allow-principal or --deny-principal');
  for (const resource of resources) {
    const existing = new Set((await describeAcls(session.cluster, allAclsOf(resource))).map(entryText));
    const wanted = aclsOf(options, resource);
    for (const entry of wanted.map(entryText)) {
      if (existing.has(entry)) {
        print(session, `Acl (pattern=${resourceText(resource)}, entry=${entry}) already exists.`);
      }
    }
    const added = wanted.filter((acl) => !existing.has(entryText(acl)));
    if (added.length === 0) continue;
    const creations = added.map((acl) => ({ ...acl, resourcePatternType: acl.patternType }));
    await createAcls(session.cluster, creations);
    print(session, `Adding ACLs for resource \`${resourceText(resource)}\`: \n ${entryLines(added)}`);
  }
}

/** As in Kafka, a command without principals removes all ACLs of its resources. */
async function remove(session: Session, options: Options, resources: readonly Resource[]): Promise<void> {
  const isAll = !hasPrincipals(options);
  const filters = isAll ? resources.map(allAclsOf) : resources.flatMap((each) => aclsOf(options, each)).map(filterFor);
  const action = `removing ${isAll ? 'all' : 'these'} ACLs from ${resources.map(resourceText).join(', ')}`;
  if (options.has('force') || (await isConfirmed(session, action, '--force'))) {
    await deleteAcls(session.cluster, filters);
  }
}

function resourcesOf(options: Options): Resource[] {
  const patternType = codeOf(PatternType, options.optional('resource-pattern-type') ?? 'literal', 'pattern type');
  const named = Object.entries({ topic: TOPIC, group: GROUP, 'transactional-id': TRANSACTIONAL_ID }).flatMap(
    ([option, resourceType]) =>
      options.all(option).map((resourceName) => ({ resourceType, resourceName, patternType })),
  );
  const hasCluster = options.has('idempotent') || (options.has('cluster') && patternType === PatternType.LITERAL);
  const cluster = { resourceType: CLUSTER, resourceName: CLUSTER_NAME, patternType: PatternType.LITERAL };
  return hasCluster ? [...named, cluster] : named;
}

function hasPrincipals(options: Options): boolean {
  return options.has('allow-principal') || options.has('deny-principal');
}

function aclsOf(options: Options, resource: Resource): Acl[] {
  const allOr = (option: string, otherwise: string) => (options.has(option) ? options.all(option) : [otherwise]);
  const roles = Object.entries(ROLES).flatMap(([option, role]) => (options.has(option) ? [role] : []));
  const names =
    roles.length > 0 ? roles.flatMap((role) => role[resource.resourceType] ?? []) : allOr('operation', 'All');
  const operations = new Set(names.map((name) => codeOf(AclOperation, name, 'operation')));
  const all: Acl[] = [];
  for (const [kind, permissionType] of Object.entries({ allow: AclPermission.ALLOW, deny: AclPermission.DENY })) {
    for (const principal of options.all(`${kind}-principal`)) {
      if (!principal.includes(':')) throw new UsageError(`a principal needs a type, as in User:${principal}`);
      for (const host of allOr(`${kind}-host`, '*')) {
        for (const operation of operations) all.push({ ...resource, principal, host, operation, permissionType });
      }
    }
  }
  return all;
}

function allAclsOf({ resourceType, resourceName, patternType }: Resource) {
  return {
    ...ALL_ACLS,
    resourceTypeFilter: resourceType,
    resourceNameFilter: resourceName,
    patternTypeFilter: patternType,
  };
}

function resourceText({ resourceType, resourceName, patternType }: Resource): string {
  const type = aclCodeName(ResourceType, resourceType);
  const pattern = aclCodeName(PatternType, patternType);
  return `ResourcePattern(resourceType=${type}, name=${resourceName}, patternType=${pattern})`;
}

function entryText({ principal, host, operation, permissionType }: Acl): string {
  const name = aclCodeName(AclOperation, operation);
  const permission = aclCodeName(AclPermission, permissionType);
  return `(principal=${principal}, host=${host}, operation=${name}, permissionType=${permission})`;
}

function entryLines(entries: readonly Acl[]): string {
  return entries.map((acl) => `\t${entryText(acl)}\n`).join('');
}
