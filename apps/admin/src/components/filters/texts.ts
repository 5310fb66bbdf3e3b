export const words = {
  en: {
    filter: 'Filter',
    addFilter: 'Add a filter',
    field: 'Field',
    operator: 'Comparison',
    value: 'Value',
    valueHint: 'JSON or plain text',
    add: 'Add',
    remove: (name: string) => `Remove the filter ${name}`,
  },
  de: {
    filter: 'Filter',
    addFilter: 'Filter hinzufügen',
    field: 'Feld',
    operator: 'Vergleich',
    value: 'Wert',
    valueHint: 'JSON, oder einfach ein Text',
    add: 'Hinzufügen',
    remove: (name: string) => `Filter ${name} entfernen`,
  },
};
