/**
 * The dialog of every change that the broker plans. It shows the plan, and confirming applies exactly that plan. If the
 * plan no longer holds, nothing is applied, and the dialog shows the new one.
 */
import { Modal } from '@mantine/core';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { type Confirmation, isPlanChanged, type Planned } from '../api/plans.ts';
import { ApiError, mayHaveRun } from '../api/request.ts';
import { count } from '../format/numbers.ts';
import { Danger, TypeYes } from './danger.tsx';
import { DraftModal } from './draft-modal.tsx';
import { Failure } from './failure.tsx';
import { Form } from './form.tsx';
import { usePreview } from './use-preview.ts';
import { VisibleText } from './visible-text.tsx';

/** How long the input must be unchanged before it is previewed. */
const TYPING_MS = 250;
const MAX_SENTENCES = 50;

interface PlanDialogProps<Details> {
  readonly title: string;
  /** The label of the button that confirms. */
  readonly verb: string | ((preview: Planned<Details>) => string);
  /** The fields of the form. */
  readonly children?: ReactNode;
  /** The values that the plan depends on, which are compared as JSON. */
  readonly input?: unknown;
  /** If set, the input is incomplete, and this text is shown instead of a plan. */
  readonly hint?: string | undefined;
  /** Whether planning is so expensive that it waits for a click on "Preview". */
  readonly isPreviewManual?: boolean;
  /** Whether the action is dangerous whatever its plan is. */
  readonly isDangerous?: boolean;
  readonly asksForYes?: boolean;
  readonly isDisabled?: boolean;
  /** Whether to ask before Escape discards what the user has typed. */
  readonly isDraft?: boolean;
  readonly size?: 'md' | 'lg';
  readonly send: (confirmation: Confirmation) => Promise<Planned<Details>>;
  /** Renders what follows the plan, such as a table. */
  readonly details?: (preview: Planned<Details>) => ReactNode;
  readonly onApplied: (response: Planned<Details>) => void;
  readonly onClose: () => void;
}

export function PlanDialog<Details>(props: PlanDialogProps<Details>) {
  const { title, verb, children, input = null, hint, size = 'md', send, details, onApplied, onClose } = props;
  const { isPreviewManual = false, isDangerous = false, asksForYes = false, isDisabled = false } = props;
  const { plan: latest, run } = usePreview(input, () => send({ preview: true }));
  const automatic = useAutomaticPreview(run, input, !isPreviewManual && hint === undefined);
  const [typed, setTyped] = useState('');
  const wasUnanswered = useRef(false);

  const preview = hint === undefined ? latest : undefined;
  const plan = preview?.plan;
  const isChange = plan !== undefined && plan.steps.length > 0;
  const needsYes = isChange && asksForYes;

  const apply = async (): Promise<void> => {
    try {
      onApplied(await send({ plan: plan!.id }));
    } catch (failure) {
      if (!(failure instanceof ApiError)) throw failure;
      if (mayHaveRun(failure)) {
        wasUnanswered.current = true;
        throw new Error(`${failure.message} The change may have been applied. It is safe to confirm again.`);
      }

      // The broker repeats its response to a repeated confirmation, unless it has restarted since.
      const earlier = wasUnanswered.current ? 'Your earlier attempt may have been applied. ' : '';
      if (!isPlanChanged(failure)) throw new ApiError(failure.status, failure.error, earlier + failure.message);
      setTyped('');
      await run();
      throw new Error(
        `${earlier}Something has changed since the preview, so this attempt changed nothing. Check the new plan.`,
      );
    }
    onClose();
  };

  const placeholder = hint ?? (isPreviewManual ? 'Previewing makes no changes.' : 'Nothing changes until you confirm.');
  const Frame = props.isDraft ? DraftModal : Modal;
  return (
    <Frame opened onClose={onClose} title={title} size={size}>
      <Form
        firstStep={isPreviewManual ? { action: 'Preview', run } : undefined}
        action={typeof verb === 'string' ? verb : verb(preview)}
        isDangerous={isDangerous || (plan?.losses.length ?? 0) > 0}
        isDisabled={isDisabled || !isChange || (needsYes && typed !== 'yes')}
        onSubmit={apply}
        onClose={onClose}
      >
        {children}
        <div className="outcome" role="status">
          {plan === undefined && <p className="muted">{placeholder}</p>}
          {plan !== undefined && !isChange && <p>Nothing would change.</p>}
          <Sentences lines={plan?.steps} />
          <Sentences lines={plan?.warnings} className="note" />
          {abridged(plan?.losses).map((loss) => (
            <Danger key={loss}>
              <VisibleText text={loss} />
            </Danger>
          ))}
        </div>
        {details?.(preview)}
        {needsYes && <TypeYes value={typed} onChange={setTyped} />}
        {automatic.failure !== undefined && <Failure failure={automatic.failure} retry={automatic.retry} />}
      </Form>
    </Frame>
  );
}

/** Previews when the dialog opens, and whenever the user has stopped editing. */
function useAutomaticPreview(run: () => Promise<void>, input: unknown, isEnabled: boolean) {
  const [failure, setFailure] = useState<Error>();
  const [attempt, setAttempt] = useState(0);

  // biome-ignore lint/correctness/useExhaustiveDependencies: `run` changes with every render, but depends only on `input`
  useEffect(() => {
    setFailure(undefined);
    if (!isEnabled) return;
    let isCurrent = true;
    const start = (): void => void run().catch((cause: Error) => isCurrent && setFailure(cause));
    const timer = setTimeout(start, input === null ? 0 : TYPING_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [JSON.stringify(input), isEnabled, attempt]);

  return { failure, retry: () => setAttempt(attempt + 1) };
}

interface SentencesProps {
  readonly lines: readonly string[] | undefined;
  readonly className?: string;
}

export function Sentences({ lines, className }: SentencesProps) {
  return abridged(lines).map((line) => (
    <p key={line} className={className}>
      <VisibleText text={line} />
    </p>
  ));
}

function abridged(lines: readonly string[] = []): string[] {
  const more = lines.length > MAX_SENTENCES ? [`and ${count(lines.length - MAX_SENTENCES)} more`] : [];
  return [...lines.slice(0, MAX_SENTENCES), ...more];
}
