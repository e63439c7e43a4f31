/**
 * This script is preloaded into the broker process. It reports on stderr any Map or Set that receives many keys so long
 * that V8 hashes them by length alone. Because it counts keys instead of measuring time, a few long names are enough to
 * expose a problem. It does not check object properties.
 */
const MAX_HASHED_LENGTH = 16_383;
const MAX_COLLISIONS = 8;

for (const [{ name, prototype }, method] of [
  [Map, 'set'],
  [Set, 'add'],
]) {
  const insert = prototype[method];
  const reported = new WeakSet();
  prototype[method] = function (key, value) {
    insert.call(this, key, value);
    if (typeof key !== 'string' || key.length <= MAX_HASHED_LENGTH || reported.has(this)) return this;
    const colliding = [...prototype.keys.call(this)].filter(
      (other) => typeof other === 'string' && other.length === key.length,
    );
    if (colliding.length > MAX_COLLISIONS) {
      reported.add(this);
      process.stderr.write(
        `${new Error(`${colliding.length} keys of ${key.length} characters collide in a ${name}`).stack}\n`,
      );
    }
    return this;
  };
}
