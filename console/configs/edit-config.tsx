import { Button, Modal, TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useState } from 'react';
import { withUnit } from '../../src/common/config/units.ts';
import { type Config, changeConfigs } from '../api/configs.ts';
import { notify } from '../app/notices.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { dangerOf, suggestionsFor, valueText } from '../format/configs.ts';
import { Failure } from '../parts/failure.tsx';
import { Form } from '../parts/form.tsx';

/** Debounce delay before requesting a preview from the broker. */
const TYPING_MS = 300;
const UNITS = {
  ms: 'Enter milliseconds or a duration: 30 min, 12 hours, 7 days.',
  bytes: 'Enter bytes or a size: 512 KB, 100 MB, 1 GB.',
};

interface EditConfigProps {
  readonly owner: string;
  readonly name: string;
  readonly config: Config;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

/**
 * A dialog for editing a config. The new value can be saved only after the broker has validated it and a preview of the
 * change is shown.
 */
export function EditConfig({ owner, name, config, onClose, onDone }: EditConfigProps) {
  const first = withUnit(config.value ?? '', config.unit);
  /** The new value, or null to remove the override. */
  const [value, setValue] = useState<string | null>(first);
  const [settled] = useDebouncedValue(value, TYPING_MS);
  // The cache key for the preview. It must not contain a password, so only the length of a secret value is included.
  const key = `preview ${owner} ${config.name} ${config.value} ${config.isSecret ? settled?.length : JSON.stringify(settled)}`;
  const preview = useLoaded(key, async (signal) =>
    settled === first ? [] : changeConfigs(owner, { configs: { [config.name]: settled }, preview: true }, signal),
  );
  const failure = value === settled ? preview.failure : undefined;
  const change = value === settled && failure === undefined ? preview.data?.[0] : undefined;
  const danger = change && dangerOf(config, change.from, change.to);
  const save = async (): Promise<void> => {
    await changeConfigs(owner, { configs: { [config.name]: value } });
    notify(`Changed ${config.name} for ${name}`);
    onDone();
    onClose();
  };
  const choice = (label: string, next: string | null) => (
    <Button
      key={label}
      variant="default"
      size="compact-sm"
      aria-pressed={value === next}
      onClick={() => setValue(next)}
    >
      {label}
    </Button>
  );
  return (
    <Modal opened onClose={onClose} size="lg" title={`${config.name} of ${name}`}>
      <Form action="Save" isDisabled={change === undefined} isDangerous={!!danger} onSubmit={save} onClose={onClose}>
        {config.explanation !== null && <p>{config.explanation}</p>}
        {!config.hasEffect && <p className="note">Samsa stores this value, but it has no effect.</p>}
        <TextInput
          label="Value"
          description={config.unit === null ? config.allowed && `Valid values: ${config.allowed}.` : UNITS[config.unit]}
          type={config.isSecret ? 'password' : 'text'}
          data-autofocus
          value={value ?? ''}
          placeholder={value === null ? valueText(config, config.inherited) : undefined}
          onFocus={({ currentTarget }) => currentTarget.select()}
          onChange={(event) => setValue(event.currentTarget.value)}
        />
        <div className="choices">
          {suggestionsFor(config).map((each) => choice(valueText(config, each), each))}
          {config.isSet && choice(`Reset to default: ${valueText(config, config.inherited)}`, null)}
        </div>
        <div className="outcome" role="status">
          {change === undefined ? (
            <p className="muted">
              Currently {valueText(config, config.value)}. Changes are previewed here before you save.
            </p>
          ) : (
            <p>
              From {valueText(config, change.from)} to <strong>{valueText(config, change.to)}</strong>
              {config.unit !== null && Number(change.to) > 0 && <code className="muted"> = {change.to}</code>}
            </p>
          )}
          {danger && <p className="note">{danger}</p>}
        </div>
        {failure !== undefined && <Failure failure={failure} />}
      </Form>
    </Modal>
  );
}
