import { TextInput } from '@mantine/core';

interface TopicNameProps {
  readonly label: string;
  readonly name: string;
  readonly onChange: (name: string) => void;
}

export function TopicName({ label, name, onChange }: TopicNameProps) {
  return (
    <TextInput
      label={label}
      required
      withAsterisk={false}
      data-autofocus
      maxLength={249}
      pattern="[a-zA-Z0-9._\-]+"
      title="Letters, digits, dots, hyphens and underscores"
      value={name}
      onChange={(event) => onChange(event.currentTarget.value)}
    />
  );
}
