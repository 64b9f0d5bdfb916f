import { configTable } from '../../components/configs.js';
import { checkbox, field, input } from '../../components/controls.js';
import { openForm } from '../../components/dialog.js';
import { card } from '../../components/layout.js';
import { pagedList } from '../../components/list.js';
import { toast } from '../../components/notice.js';
import { path, send } from '../../lib/api.js';
import { h } from '../../lib/dom.js';
import { may } from '../../lib/me.js';

const UNITS = { ms: 'Milliseconds, or a time such as 2d.', bytes: 'Bytes, or a size such as 5MB.' };

export function configurationTab(page, topic) {
  const address = path`topics/${topic.name}/configs`;
  const list = pagedList(page, {
    address,
    filters: { q: page.query.q },
    render: (configs) => configTable(configs, may(topic, 'AlterConfigs') && openEdit),
    whenEmpty: () => null,
    everyMs: 10_000,
  });

  function openEdit({ name, value, description, is_set: isSet }) {
    const text = input('value', { value });
    const useDefault = checkbox('default', 'Go back to the default', {
      onchange: ({ target }) => (text.disabled = target.checked),
    });
    openForm({
      title: name,
      text: description,
      fields: [field('Value', text, UNITS[name.split('.').at(-1)]), isSet && useDefault],
      submit: 'Save',
      async onSubmit(values) {
        toast((await send('PATCH', address, { body: { configs: { [name]: values.value ?? null } } })).summary);
        list.refresh();
      },
    });
  }

  return card(null, [h('div.toolbar', list.search('Filter keys')), list.content]);
}
