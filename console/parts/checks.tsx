interface ChecksProps<Value> {
  readonly legend: string;
  readonly options: readonly { readonly value: Value; readonly label: string; readonly isDisabled?: boolean }[];
  /** The checked values, in selection order. */
  readonly checked: readonly Value[];
  readonly onChange: (checked: readonly Value[]) => void;
}

export function Checks<Value>({ legend, options, checked, onChange }: ChecksProps<Value>) {
  return (
    <fieldset className="checks">
      <legend>{legend}</legend>
      {options.map(({ value, label, isDisabled }) => (
        <label key={label}>
          <input
            type="checkbox"
            checked={checked.includes(value)}
            disabled={isDisabled}
            onChange={({ currentTarget }) =>
              onChange(currentTarget.checked ? [...checked, value] : checked.filter((each) => each !== value))
            }
          />
          {label}
        </label>
      ))}
    </fieldset>
  );
}
