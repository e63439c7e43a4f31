/**
 * The TypeScript type of the JSON that a schema describes, for the subset of JSON Schema used here. Properties with a
 * default are always present. Declare the schema `as const`.
 */
export type FromSchema<S> = S extends { readonly anyOf: readonly (infer Each)[] }
  ? FromSchema<Each>
  : S extends { readonly enum: readonly (infer Value)[] }
    ? Value
    : S extends { readonly type: readonly (infer Type)[] }
      ? OfType<Type, S>
      : S extends { readonly type: infer Type }
        ? OfType<Type, S>
        : unknown;

type OfType<Type, S> = Type extends keyof Simple
  ? Simple[Type]
  : Type extends 'array'
    ? S extends { readonly items: infer Item }
      ? readonly FromSchema<Item>[]
      : readonly unknown[]
    : S extends { readonly properties: infer Properties }
      ? OfProperties<Properties, RequiredIn<S> | DefaultIn<Properties>>
      : S extends { readonly additionalProperties: infer Value }
        ? { readonly [name: string]: FromSchema<Value> }
        : object;

interface Simple {
  readonly string: string;
  readonly integer: number;
  readonly number: number;
  readonly boolean: boolean;
  readonly null: null;
}

type OfProperties<Properties, Required> = {
  readonly [Name in keyof Properties as Name extends Required ? Name : never]: FromSchema<Properties[Name]>;
} & {
  readonly [Name in keyof Properties as Name extends Required ? never : Name]?:
    | FromSchema<Properties[Name]>
    | undefined;
};

type RequiredIn<S> = S extends { readonly required: readonly (infer Name)[] } ? Name : never;

type DefaultIn<Properties> = {
  [Name in keyof Properties]: Properties[Name] extends { readonly default: unknown } ? Name : never;
}[keyof Properties];
