import { makeRequestSigner, type RequestSigner } from '@themisdb/client';
import { useState, type ReactElement } from 'react';
import { Copyable } from '../components/copyable.tsx';
import { FormDialog } from '../components/form-dialog.tsx';
import { Status } from '../components/status.tsx';
import { makeStore, useStore } from '../lib/store.ts';
import type { UnsignedRequest } from '../server/signed-requests.ts';
import { useWords } from '../i18n/language.ts';

const words = {
  en: {
    sign: 'Sign and send',
    needs: (capabilities: string) =>
      `This request must be signed by an operator whose certificate allows ${capabilities}:`,
    files: 'Certificate and key: choose client.crt and client.key together',
    private:
      'The key never leaves this tab. It cannot be exported and is discarded when you close the tab.',
    loaded: 'The key from your last signed request is still loaded',
    forget: 'Forget the key',
    terminal: 'Or sign it in a terminal',
  },
  de: {
    sign: 'Signieren und senden',
    needs: (capabilities: string) =>
      `Diese Anfrage muss ein Operator signieren, dessen Zertifikat ${capabilities} erlaubt:`,
    files: 'Zertifikat und Schlüssel: client.crt und client.key zusammen wählen',
    private:
      'Der Schlüssel wird nirgendwohin gesendet. Er lässt sich aus diesem Tab nicht auslesen und verschwindet mit ihm.',
    loaded: 'Der Schlüssel der letzten Anfrage ist noch geladen',
    forget: 'Schlüssel verwerfen',
    terminal: 'Oder im Terminal signieren',
  },
};

const loadedSigner = makeStore<RequestSigner | undefined>(undefined);
const pemBytesMax = 65_536;

/**
 * Shows exactly what will be signed. It asks for confirmation of every request, even if the key is
 * already loaded.
 */
export function SignDialog({ request }: { readonly request: UnsignedRequest }): ReactElement {
  const text = useWords(words);
  const loaded = useStore(loadedSigner);
  const [files, setFiles] = useState<readonly File[]>([]);
  const sign = async (): Promise<void> => {
    const signer = loaded ?? (await signerOf(files));
    await request.signAndSend(signer);
    loadedSigner.set(() => signer);
  };
  return (
    <FormDialog
      title={request.title}
      action={text.sign}
      isReady={loaded !== undefined || files.length > 0}
      onClose={request.withdraw}
      onSubmit={sign}
    >
      <p>{text.needs(request.capabilities.join(', '))}</p>
      <code className="snip copyable wrapped">{`POST ${request.path}\n${JSON.stringify(request.json) ?? ''}`}</code>
      {loaded === undefined ? (
        <label className="stack">
          {text.files}
          <input
            type="file"
            multiple
            autoFocus
            onChange={(event) => setFiles([...(event.target.files ?? [])])}
          />
        </label>
      ) : (
        <div className="row wrap">
          <Status state="fine">{text.loaded}</Status>
          <button type="button" className="btn sm" onClick={() => loadedSigner.set(undefined)}>
            {text.forget}
          </button>
        </div>
      )}
      <p className="dim">{text.private}</p>
      {request.command !== undefined && (
        <>
          <h3>{text.terminal}</h3>
          <Copyable text={`npx themisdb ${request.command} --url ${location.origin}`} />
        </>
      )}
    </FormDialog>
  );
}

/**
 * Builds a signer from the files. The certificate and key are found by their PEM labels, in either file.
 */
async function signerOf(files: readonly File[]): Promise<RequestSigner> {
  const texts = await Promise.all(files.map((file) => file.slice(0, pemBytesMax).text()));
  const pem = texts.join('\n');
  return makeRequestSigner({ cert: pem, key: pem });
}
