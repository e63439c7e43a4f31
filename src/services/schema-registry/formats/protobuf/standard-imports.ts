/**
 * The standard `.proto` files that a schema may import without declaring a schema reference, as in Confluent's
 * registry.
 */
import { createRequire } from 'node:module';
import protobuf from 'protobufjs';

const require = createRequire(import.meta.url);
/** The standard `google/protobuf` files that protobufjs does not provide in `protobuf.common`. */
const OF_PROTOBUF = new Map<string, () => protobuf.INamespace>([
  ['api', () => require('protobufjs/google/protobuf/api.json')],
  ['descriptor', () => require('protobufjs/google/protobuf/descriptor.json')],
  ['source_context', () => require('protobufjs/google/protobuf/source_context.json')],
  ['type', () => require('protobufjs/google/protobuf/type.json')],
]);

const fields = (list: string): string => list.replace(/ ?([^,]+),?/g, numbered(1));
const message = (name: string, list: string): string => `message ${name} { ${fields(list)} }`;
const enumeration = (name: string, values: string): string =>
  `enum ${name} { ${values.replace(/(\w+)/g, numbered(0))} }`;
const imports = (...names: string[]): string => names.map((name) => `import "google/protobuf/${name}.proto";`).join('');

/** The messages of `google/type`, from https://github.com/googleapis/googleapis. */
const OF_GOOGLE = new Map(
  Object.entries({
    calendar_period: enumeration(
      'CalendarPeriod',
      'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
    ),
    color:
      imports('wrappers') + message('Color', 'float red, float green, float blue, google.protobuf.FloatValue alpha'),
    date: message('Date', 'int32 year, int32 month, int32 day'),
    datetime: `${imports('duration')} message DateTime {
      ${fields('int32 year, int32 month, int32 day, int32 hours, int32 minutes, int32 seconds, int32 nanos')}
      oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }
      ${message('TimeZone', 'string id, string version')}`,
    dayofweek: enumeration(
      'DayOfWeek',
      'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
    ),
    decimal: message('Decimal', 'string value'),
    expr: message('Expr', 'string expression, string title, string description, string location'),
    fraction: message('Fraction', 'int64 numerator, int64 denominator'),
    interval:
      imports('timestamp') +
      message('Interval', 'google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time'),
    latlng: message('LatLng', 'double latitude, double longitude'),
    money: message('Money', 'string currency_code, int64 units, int32 nanos'),
    month: enumeration(
      'Month',
      'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
    ),
    phone_number: `message PhoneNumber { ${message('ShortCode', 'string region_code, string number')}
      oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }`,
    postal_address: message(
      'PostalAddress',
      'int32 revision, string region_code, string language_code, string postal_code, string sorting_code, ' +
        'string administrative_area, string locality, string sublocality, repeated string address_lines, ' +
        'repeated string recipients, string organization',
    ),
    quaternion: message('Quaternion', 'double x, double y, double z, double w'),
    timeofday: message('TimeOfDay', 'int32 hours, int32 minutes, int32 seconds, int32 nanos'),
  }),
);

const OF_CONFLUENT = new Map([
  // This copy of the file omits the extensions that declare options, because with them each schema would need its own
  // copy of `descriptor.proto`.
  [
    'confluent/meta.proto',
    `package confluent; ${message('Rule', 'string name, string doc, string expr, string sql')}
    message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }`,
  ],
  ['confluent/type/variant.proto', `package confluent.type; ${message('Variant', 'bytes metadata, bytes value')}`],
  [
    'confluent/type/decimal.proto',
    `package confluent.type; ${message('Decimal', 'bytes value, uint32 precision, int32 scale')}`,
  ],
]);

/** Declares the options that need no import: Protobuf's standard options and those in `confluent/meta.proto`. */
export const BUILT_IN_OPTIONS = [
  `syntax = "proto3"; package confluent; import "confluent/meta.proto"; ${imports('descriptor')}`,
  ...Object.entries({ file: 'File', message: 'Message', field: 'Field', enum: 'Enum', enum_value: 'EnumValue' }).map(
    ([name, kind]) => `extend google.protobuf.${kind}Options { Meta ${name}_meta = 1088; }`,
  ),
].join('');

/**
 * Looks up a standard import. Returns its parsed types if it is in `google/protobuf`, its source text if it is any
 * other standard file, and undefined if the path is not a standard file.
 */
export function standardImport(path: string): string | protobuf.ReflectionObject[] | undefined {
  const [, folder, name = ''] = /^google\/(protobuf|type)\/(\w+)\.proto$/.exec(path) ?? [];
  if (folder === 'protobuf') {
    const json = OF_PROTOBUF.get(name)?.() ?? protobuf.common.get(path);
    const types = json && new protobuf.Root().addJSON(json.nested ?? {}).lookup('google.protobuf');
    return types instanceof protobuf.Namespace ? [...types.nestedArray] : undefined;
  }
  const text = OF_GOOGLE.has(name) ? `package google.type; ${OF_GOOGLE.get(name)}` : OF_CONFLUENT.get(path);
  return text && `syntax = "proto3"; ${text}`;
}

function numbered(first: number): (all: string, declaration: string) => string {
  let next = first;
  return (_all, declaration) => `${declaration} = ${next++};`;
}
