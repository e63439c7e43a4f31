/** This pattern avoids repeated groups, which in V8 take 0.4 s on 4 MB of input and overflow the stack on 16 MB. */
const BASE64 = /^[A-Za-z0-9+/]*(={0,2})$/;

/** Decodes base64, with or without padding. Returns null if the text is not valid base64. */
export function fromBase64(text: string): Buffer | null {
  const padding = BASE64.exec(text)?.[1];
  if (padding === undefined || (padding !== '' && text.length % 4 !== 0) || (text.length - padding.length) % 4 === 1) {
    return null;
  }
  return Buffer.from(text, 'base64');
}
