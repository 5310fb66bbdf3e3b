import Dialog from '@mui/material/Dialog';
import { questionIn } from '@themisdb/files';
import type { CollectionBody, ImportResponse } from '@themisdb/protocol';
import { useEffect, useState, type ReactElement } from 'react';
import { preview } from '../../lib/preview.ts';
import { Segments } from '../../components/segments.tsx';
import { FailureBar } from '../../components/states.tsx';
import { clientOf } from '../../server/client.ts';
import { useFormat } from '../../i18n/format.ts';
import { ImportOptions } from './import-options.tsx';
import { importRows, type OnDuplicate } from './import-rows.ts';
import { readFile, type FileContent, type ImportAnswers } from './read-file.ts';
import { useBrowseWords } from './texts.ts';
import { dataChanged } from './use-page.ts';

interface ImportDialogProps {
  readonly collection: CollectionBody;
  /** The file that the user dragged onto the page, if any. */
  readonly given: File | undefined;
  readonly onClose: () => void;
}

export function ImportDialog({ collection, given, onClose }: ImportDialogProps): ReactElement {
  const text = useBrowseWords();
  const { namespace, name } = collection;
  const [file, setFile] = useState(given);
  const [answers, setAnswers] = useState<ImportAnswers>({});
  const [content, setContent] = useState<FileContent>();
  const [onDuplicate, setOnDuplicate] = useState<OnDuplicate>('error');
  const [response, setResponse] = useState<ImportResponse>();
  const [error, setError] = useState<unknown>();
  const [isRunning, setRunning] = useState(false);

  useEffect(() => {
    setContent(undefined);
    setError(undefined);
    if (file === undefined) return;
    let isCurrent = true;
    readFile(file, answers, collection).then(
      (read) => isCurrent && setContent(read),
      (reason: unknown) => isCurrent && setError(reason),
    );
    return () => void (isCurrent = false);
  }, [file, answers]);
  const question = questionIn(error);

  const run = async (): Promise<void> => {
    setRunning(true);
    setError(undefined);
    try {
      const { lines, records } = content!;
      const done = await (records === undefined
        ? clientOf(namespace).collection(name).import(lines, { onDuplicate, errorsMax: 5 })
        : importRows(collection, records, onDuplicate));
      setResponse(done);
      await dataChanged(namespace);
    } catch (reason) {
      setError(reason);
    } finally {
      setRunning(false);
    }
  };

  return (
    <Dialog open onClose={isRunning ? undefined : onClose} aria-labelledby="import-title">
      <div className="ask import">
        <h2 id="import-title">{text.importTitle(name)}</h2>
        {error !== undefined && question === undefined && <FailureBar error={error} />}
        {response === undefined ? (
          <>
            <p className="dim">{text.drop}</p>
            <input
              type="file"
              aria-label={text.file}
              accept=".jsonl,.ndjson,.json,.csv,.tsv,.txt,.xlsx"
              onChange={(event) => {
                setFile(event.target.files?.[0]);
                setAnswers({});
              }}
            />
            {file !== undefined && (
              <ImportOptions answers={answers} question={question} onChange={setAnswers} />
            )}
            {content !== undefined && <Preview content={content} />}
            <h3>{text.duplicates}</h3>
            <Segments
              label={text.duplicates}
              value={onDuplicate}
              onChange={setOnDuplicate}
              options={[
                ['error', content?.records === undefined ? text.error : text.abort],
                ['ignore', text.ignore],
                ['replace', text.replace],
              ]}
            />
          </>
        ) : (
          <Outcome response={response} />
        )}
        <div className="row ask-acts">
          {response === undefined ? (
            <>
              <button className="btn quiet" disabled={isRunning} onClick={onClose}>
                {text.cancel}
              </button>
              <button
                className="btn main-act"
                disabled={content === undefined || isRunning}
                onClick={() => void run()}
              >
                {isRunning ? text.running : text.run}
              </button>
            </>
          ) : (
            <button className="btn main-act" autoFocus onClick={onClose}>
              {text.done}
            </button>
          )}
        </div>
      </div>
    </Dialog>
  );
}

function Preview({
  content: { rows, first, notes },
}: {
  readonly content: FileContent;
}): ReactElement {
  const text = useBrowseWords();
  const format = useFormat();
  return (
    <>
      <p>{text.found(format.number(rows))}</p>
      <pre className="snip import-first">{first.map((row) => preview(row, 120)).join('\n')}</pre>
      {notes.map((note) => (
        <p key={note} className="dim">
          {note}
        </p>
      ))}
    </>
  );
}

function Outcome({ response }: { readonly response: ImportResponse }): ReactElement {
  const text = useBrowseWords();
  const format = useFormat();
  const { created, updated, ignored, failed, errors } = response;
  const counts = [
    [created, text.created],
    [updated, text.updated],
    [ignored, text.ignored],
    [failed, text.failed],
  ] as const;
  return (
    <div role="status">
      <p>
        {counts
          .filter(([count]) => count > 0)
          .map(([count, what]) => `${format.number(count)} ${what}`)
          .join(' · ') || '0'}
      </p>
      <ul className="import-errors">
        {errors.map(({ line, error }) => (
          <li key={line}>
            <b className="m">{text.line(line)}</b> <span className="dim">{error.message}</span>
          </li>
        ))}
      </ul>
    </div>
  );
}
