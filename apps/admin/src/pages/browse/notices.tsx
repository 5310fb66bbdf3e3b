import { useEffect, useRef, type ReactElement, type ReactNode } from 'react';
import { FailureBar } from '../../components/states.tsx';

interface NoticesProps {
  readonly refused: unknown;
  /** The other version of a conflict, which `children` shows. */
  readonly theirs?: unknown;
  readonly children?: ReactNode;
}

/** The reasons why a write has failed. They scroll into view, because the form below them can be long. */
export function Notices({ refused, theirs, children }: NoticesProps): ReactElement {
  const top = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if ((refused ?? theirs) !== undefined) top.current!.scrollIntoView({ block: 'nearest' });
  }, [refused, theirs]);
  return (
    <div ref={top}>
      {refused !== undefined && <FailureBar error={refused} />}
      {children}
    </div>
  );
}
