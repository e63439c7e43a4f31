import { Ajv, type ErrorObject, type Options, type ValidateFunction } from 'ajv';
import type { FromSchema } from './from-schema.ts';
import { invalid } from './invalid.ts';

/** A validation function. It returns the validation errors, or null if the value is valid. */
type Check = (value: unknown) => readonly ErrorObject[] | null;

/**
 * Validates client-supplied JSON against Samsa's JSON Schemas, which are compiled lazily to keep startup fast. The
 * schemas themselves are not validated, because Ajv's meta-schema is slow to compile.
 */
export class Schemas {
  readonly #options: Options;
  #ajv: Ajv | undefined;

  constructor(options: Options = {}) {
    this.#options = { strict: false, verbose: true, meta: false, validateSchema: false, ...options };
  }

  check(schema: object): Check {
    let isValid: ValidateFunction | undefined;
    return (value) => {
      this.#ajv ??= new Ajv(this.#options);
      isValid ??= this.#ajv.compile(schema);
      return isValid(value) ? null : (isValid.errors ?? []);
    };
  }

  /**
   * Returns a function that validates a value against the schema and returns it, or throws INVALID_REQUEST.
   * @param whole the value's name in error messages, such as `the frame`
   */
  reader<const S extends object>(schema: S, whole: string): (value: unknown) => FromSchema<S> {
    const check = this.check(schema);
    return (value) => {
      const errors = check(value);
      if (errors !== null) throw invalid(errors, whole);
      return value as FromSchema<S>;
    };
  }
}

/**
 * Disables Fastify's default schema compilers, which take longer to load than the rest of Fastify. Each app must set
 * its own.
 */
export const WITHOUT_COMPILERS = { compilersFactory: { buildValidator: notSet, buildSerializer: notSet } };

function notSet(): never {
  throw new Error('the app has no schema compiler');
}
