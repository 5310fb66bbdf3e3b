import { useState, type ReactElement } from 'react';
import { download } from '../../../lib/download.ts';
import { MenuButton } from '../../../components/menu-button.tsx';
import { showToast } from '../../../components/toast.tsx';
import { factsOf } from '../../../i18n/errors.ts';
import { useFormat } from '../../../i18n/format.ts';
import { useWords } from '../../../i18n/language.ts';
import { exportRows, type ExportFormat } from '../export.ts';
import type { Result } from '../running.ts';
import { words } from '../texts.ts';

interface ExportMenuProps {
  readonly result: Result;
}

export function ExportMenu({ result }: ExportMenuProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const [isBusy, setBusy] = useState(false);
  const isPartial =
    result.state !== 'done' || (result.isCut === true && result.repeatable === undefined);
  const save = async (as: ExportFormat, guardsFormulas = true): Promise<void> => {
    setBusy(true);
    try {
      const { file, rows, guarded } = await exportRows(result, as, guardsFormulas);
      download(
        file,
        `themis-${new Date().toISOString().slice(0, 19).replaceAll(':', '')}${isPartial ? '-partial' : ''}.${as}`,
      );
      const note = guarded > 0 ? ` · ${text.guarded(format.number(guarded))}` : '';
      showToast((isPartial ? text.exportedPart : text.exported)(format.number(rows)) + note);
    } catch (error) {
      showToast(factsOf(error).message);
    } finally {
      setBusy(false);
    }
  };
  return (
    <MenuButton
      label={text.export}
      icon="download"
      isDisabled={isBusy || result.rows.length === 0}
      items={[
        { label: 'CSV', run: () => void save('csv') },
        { label: text.unguarded, run: () => void save('csv', false) },
        { label: 'JSONL', run: () => void save('jsonl') },
      ]}
    />
  );
}
