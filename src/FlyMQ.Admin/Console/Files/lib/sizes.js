/** The units of `flymq-cli`. A bare M is none, because it means 1024² to some and 1000² to others. */
const UNITS = new Map([
  ['b', 1],
  ...[...'kmgt'].flatMap(
    (prefix, i) =>
      /** @type {Array<[string, number]>} */ ([
        [`${prefix}b`, 1000 ** (i + 1)],
        [`${prefix}ib`, 1024 ** (i + 1)],
        [`${prefix}i`, 1024 ** (i + 1)],
      ]),
  ),
]);

/**
 * Reads bytes in a second, such as 5MB, 1.5 MiB/s, or a bare number.
 * @param {string} text
 * @param {number} usualUnit The bytes that a bare number counts in.
 * @returns {number}
 */
export function rateOf(text, usualUnit) {
  const [, number, name] = text.trim().match(/^(\d+(?:\.\d+)?|\.\d+) ?([a-z]*)(?:\/s)?$/i) ?? [];
  const unit = name === '' ? usualUnit : UNITS.get(name?.toLowerCase());
  if (!unit) throw new Error(`${text} is not accepted. Write a number, or a size such as 5MB or 5MiB.`);
  return Math.round(Number(number) * unit);
}
