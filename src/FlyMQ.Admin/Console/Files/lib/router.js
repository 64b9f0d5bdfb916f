// The page's state is in the address, after the #. So an address can be shared, also behind a proxy's path.

/** The parameters that have a value, as a query with its question mark. An array repeats its parameter. */
export function queryText(query) {
  const given = Object.entries(query ?? {})
    .flatMap(([name, values]) => [values].flat().map((value) => [name, value]))
    .filter(([, value]) => value !== undefined && value !== null && value !== '');
  return given.length ? `?${new URLSearchParams(given)}` : '';
}

/** href(['topics', name], { key: 'a' }) is '#/topics/NAME?key=a'. */
export const href = (parts, query) => `#/${parts.map(encodeURIComponent).join('/')}${queryText(query)}`;

export function currentRoute() {
  const [, path, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/s);
  return { parts: path.split('/').map(decode), query: Object.fromEntries(new URLSearchParams(query)) };
}

/** All values of a parameter that the address may repeat. */
export const repeated = (name) => new URLSearchParams(location.hash.replace(/^[^?]*/, '')).getAll(name);

export function go(parts, query) {
  const address = href(parts, query);
  if (address === location.hash) reload();
  else location.hash = address;
}

/** Shows the present page anew. */
export const reload = () => dispatchEvent(new Event('hashchange'));

/** Writes a page's filters into the address, without showing the page anew. */
export const rememberQuery = (query) => history.replaceState(null, '', href(currentRoute().parts, query));

// Somebody may type a % that starts no escape.
function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
