import { checkbox, field, select } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { toast } from '../components/notice.js';
import { path, send } from '../lib/api.js';
import { visible } from '../lib/format.js';
import { reload } from '../lib/router.js';

const LEVELS = ['BACKWARD', 'FORWARD', 'FULL'].flatMap((level) => [level, `${level}_TRANSITIVE`]);

/** @type {Array<['compatibility'|'mode'|'policy'|'normalize'|'validate', string, string[], string]>} */
const SETTINGS = [
  [
    'compatibility',
    'Compatibility',
    [...LEVELS, 'NONE'],
    'BACKWARD: a new version reads old records. FORWARD: the reverse. FULL: both.',
  ],
  ['mode', 'Mode', ['READWRITE', 'READONLY', 'IMPORT'], 'Producers can register a new schema only in READWRITE.'],
  ['policy', 'Policy', ['STRICT', 'LENIENT'], 'LENIENT lets an open object of JSON Schema gain properties.'],
  ['normalize', 'Normalize', ['false', 'true'], 'Whether registrations ignore the order of keys and fields.'],
  ['validate', 'Validate', ['true', 'false'], 'Whether new schemas need valid names and defaults.'],
];

/**
 * @param {string|null} subject Null for the global settings.
 * @param {import('../lib/schemas.js').Settings} settings
 */
export function openSchemaSettings(subject, settings) {
  /** @param {(typeof SETTINGS)[0][0]} name */
  const own = (name) => (settings.own.includes(name) ? String(settings[name]) : 'default');
  const inherited = subject === null ? 'Default' : 'Global';
  openForm({
    title: subject === null ? 'Global settings' : `Settings of ${visible(subject)}`,
    text: subject === null && 'They hold for every subject that lacks its own.',
    fields: [
      SETTINGS.map(([name, label, values, hint]) => {
        const first = own(name) === 'default' ? `${inherited} (${settings[name]})` : inherited;
        return field(label, select(name, [['default', first], ...values], own(name), {}), hint);
      }),
      checkbox('force', 'Allow IMPORT although there are schemas', {}),
    ],
    submit: 'Save',
    async onSubmit(values) {
      // Somebody else may have changed the others meanwhile.
      const changed = SETTINGS.filter(([name]) => values[name] !== own(name)).map(([name]) => [name, values[name]]);
      if (!changed.length) return toast('Nothing changes.', 'info');
      const address = subject === null ? 'schema-settings' : path`subjects/${subject}/settings`;
      const { summary } = await send('PATCH', address, {
        query: { force: Boolean(values.force) },
        body: Object.fromEntries(changed),
      });
      toast(visible(summary));
      reload();
    },
  });
}
