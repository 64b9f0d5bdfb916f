import { get } from '../lib/api.js';
import { fill, h, icon } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { go } from '../lib/router.js';
import { offeredSections } from '../sections.js';
import { input } from './controls.js';
import { openDialog } from './dialog.js';

/** A dialog that finds a page, topic, group or subject by a part of its name. */
export function openJump() {
  const list = h('div', { role: 'listbox', id: 'places', 'aria-label': 'Places' });
  const remark = h('p.muted', { hidden: true });
  const box = input('place', {
    role: 'combobox',
    placeholder: 'Page, topic, group or subject',
    'aria-label': 'Page, topic, group or subject',
    'aria-controls': 'places',
    'aria-expanded': 'true',
    oninput: () => (searched = search()),
    onkeydown,
  });
  const dialog = openDialog('Go to', 'jump', box, list, remark);
  let places = [];
  let chosen = 0;
  let searched = search();

  async function search() {
    const text = box.value;
    const found = await findPlaces(text.trim()).catch((error) => error);
    if (text !== box.value) return;
    [places, chosen] = [Array.isArray(found) ? found : [], 0];
    remark.hidden = places.length > 0;
    fill(remark, found.message ?? 'Nothing has this name.');
    show();
  }

  function show() {
    const option = ({ symbol, label, kind, parts }, i) =>
      h(
        'div',
        { role: 'option', id: `place-${i}`, 'aria-selected': String(i === chosen), onclick: () => go(parts) },
        icon(symbol),
        visible(label),
        h('span.muted.push', kind),
      );
    fill(list, places.map(option));
    box.setAttribute('aria-activedescendant', places.length ? `place-${chosen}` : '');
    list.children[chosen]?.scrollIntoView({ block: 'nearest' });
  }

  async function onkeydown(event) {
    const step = { ArrowDown: 1, ArrowUp: places.length - 1 }[event.key];
    if (step > 0) {
      event.preventDefault();
      chosen = (chosen + step) % (places.length || 1);
      show();
    } else if (event.key === 'Enter') {
      await searched;
      if (places[chosen]) go(places[chosen].parts);
    }
  }

  dialog.onclick = ({ target }) => target === dialog && dialog.close();
}

async function findPlaces(q) {
  const pages = offeredSections()
    .filter(({ label }) => label.toLowerCase().includes(q.toLowerCase()))
    .map(({ symbol, label, name }) => ({ symbol, label, parts: [name] }));
  if (!q) return pages;
  const find = (list) => get(list, { q, limit: 6 });
  // A node whose schema registry is off answers 409.
  const orNone = (error) => (error.status === 409 ? { items: [] } : Promise.reject(error));
  const [topics, groups, subjects] = await Promise.all([find('topics'), find('groups'), find('subjects').catch(orNone)]);
  return [
    ...pages,
    ...topics.items.map(({ name }) => ({ symbol: 'layer-group', label: name, kind: 'Topic', parts: ['topics', name] })),
    ...groups.items.map(({ id }) => ({ symbol: 'diagram-project', label: id, kind: 'Group', parts: ['groups', id] })),
    ...subjects.items.map(({ name }) => ({ symbol: 'file-code', label: name, kind: 'Subject', parts: ['schemas', name] })),
  ];
}
