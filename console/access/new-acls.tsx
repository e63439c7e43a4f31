import { NativeSelect, TextInput } from '@mantine/core';
import { useState } from 'react';
import { type Acl, createAcls } from '../api/access.ts';
import { notify } from '../app/notices.tsx';
import { spaced } from '../format/acls.ts';
import { counted } from '../format/numbers.ts';
import { Checks } from '../parts/checks.tsx';
import { PlanDialog } from '../parts/plan-dialog.tsx';
import { useDraft } from '../parts/use-draft.ts';

const HINT =
  'A producer needs write permission on its topic. A consumer needs read permission on its topic and its group.';
const CONFIGS = ['describe_configs', 'alter_configs'] as const;

/** The operations that apply to each resource type, as in `kafka-acls`. */
const OPERATIONS: Readonly<Record<Acl['resource'], readonly Acl['operation'][]>> = {
  topic: ['read', 'write', 'describe', 'create', 'delete', 'alter', ...CONFIGS, 'all'],
  group: ['read', 'describe', 'delete', ...CONFIGS, 'all'],
  cluster: ['describe', 'create', 'alter', ...CONFIGS, 'idempotent_write', 'cluster_action', 'all'],
  transactional_id: ['write', 'describe', 'two_phase_commit', 'all'],
  delegation_token: ['describe', 'all'],
  user: ['create_tokens', 'describe_tokens', 'all'],
};

/** Creates one ACL per selected operation. */
export function NewAcls({ onClose }: { readonly onClose: () => void }) {
  const { draft, field } = useDraft<Omit<Acl, 'operation'>>({
    principal: '',
    permission: 'allow',
    resource: 'topic',
    pattern: 'literal',
    name: '',
    host: '*',
  });
  const [operations, setOperations] = useState<readonly Acl['operation'][]>([]);
  const { principal, resource } = draft;
  const whole = {
    ...draft,
    principal: principal.includes(':') ? principal : `User:${principal}`,
    ...(resource === 'cluster' ? ({ name: 'kafka-cluster', pattern: 'literal' } as const) : {}),
  };
  const isComplete = principal !== '' && whole.name !== '';
  const acls = OPERATIONS[resource]
    .filter((operation) => isComplete && operations.includes(operation))
    .map((operation) => ({ ...whole, operation }));
  return (
    <PlanDialog
      title="New ACL"
      verb="Add"
      size="lg"
      isDraft
      input={acls}
      hint={acls.length === 0 ? HINT : undefined}
      send={(confirmation) => createAcls(acls, confirmation)}
      onApplied={() => notify(`Added ${counted(acls.length, 'ACL')}`)}
      onClose={onClose}
    >
      <div className="fields">
        <TextInput label="User" placeholder="alice, or * for all users" data-autofocus {...field('principal')} />
        <NativeSelect label="Permission" data={['allow', 'deny']} {...field('permission')} />
        <TextInput label="Host" required withAsterisk={false} {...field('host')} />
      </div>
      <div className="fields">
        <NativeSelect
          label="Resource"
          data={Object.keys(OPERATIONS).map((value) => ({ value, label: spaced(value) }))}
          {...field('resource')}
        />
        {resource !== 'cluster' && (
          <>
            <NativeSelect
              label="Pattern type"
              data={[
                { value: 'literal', label: 'literal' },
                { value: 'prefixed', label: 'prefixed' },
              ]}
              {...field('pattern')}
            />
            <TextInput label="Name" placeholder="orders, or * for all" {...field('name')} />
          </>
        )}
      </div>
      <Checks
        legend="Operations"
        options={OPERATIONS[resource].map((value) => ({ value, label: spaced(value) }))}
        checked={operations}
        onChange={setOperations}
      />
    </PlanDialog>
  );
}
