import { Button, TextInput } from '@mantine/core';
import { useState } from 'react';
import { withUnit } from '../../src/common/config/units.ts';
import { type Config, changeConfigs } from '../api/configs.ts';
import { notify } from '../app/notices.tsx';
import { suggestionsFor, valueText } from '../format/configs.ts';
import { PlanDialog } from '../parts/plan-dialog.tsx';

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
  const onApplied = (): void => {
    notify(`Changed ${config.name} for ${name}`);
    onDone();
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
    <PlanDialog
      title={`${config.name} of ${name}`}
      verb="Save"
      size="lg"
      input={[value]}
      hint={
        value === first
          ? `Currently ${valueText(config, config.value)}. Changes are previewed here before you save.`
          : undefined
      }
      send={(confirmation) => changeConfigs(owner, { [config.name]: value }, confirmation)}
      onApplied={onApplied}
      onClose={onClose}
    >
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
    </PlanDialog>
  );
}
