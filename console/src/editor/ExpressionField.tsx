import { Combobox, TextInput, useCombobox } from "@mantine/core";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { useVariables } from "@/client/catalog";
import { completionsOf } from "./completion";
import { useEditor } from "./context";
import { CODE_STYLES, type FieldProps, TextField, useField } from "./fields";
import { textAt } from "./json";

/** A text that may have expressions. It completes the names of variables and of their properties while they are typed. */
export function ExpressionField({ isCode, ...props }: FieldProps & { isCode?: boolean }): ReactNode {
  const [{ value, set, input }, { document }] = [useField(props), useEditor()];
  const variables = useVariables((textAt(document, "apiType") || textAt(document, "type")).toLowerCase());
  // Where the last character was typed; nothing once the user has moved on.
  const [[caret, setCaret], element] = [useState<number>(), useRef<HTMLInputElement>(null)];
  const text = textAt(value);
  const { typed, names } = completionsOf(text.slice(0, caret ?? 0), variables);
  const isOpen = names.length > 0;
  const store = useCombobox({ opened: isOpen, onOpenedChange: (opens) => opens || setCaret(undefined) });
  const { selectFirstOption } = store;
  const offered = names.join();
  useEffect(() => {
    if (offered) selectFirstOption();
  }, [offered, selectFirstOption]);
  if (text.includes("\n")) return <TextField {...props} isCode={isCode} />;
  const complete = (name: string) => {
    const start = (caret ?? 0) - typed;
    // The new text must be in the input before its cursor moves.
    flushSync(() => {
      set(text.slice(0, start) + name + text.slice(caret).replace(/^\w+/, ""));
      setCaret(undefined);
    });
    element.current?.setSelectionRange(start + name.length, start + name.length);
  };
  return (
    <Combobox store={store} keepMounted={false} onOptionSubmit={complete}>
      <Combobox.Target withKeyboardNavigation={isOpen}>
        <TextInput
          {...input}
          ref={element}
          value={text}
          spellCheck={false}
          styles={isCode ? CODE_STYLES : undefined}
          // Escape closes the list, and not the panel around it.
          data-mantine-stop-propagation={isOpen || undefined}
          onChange={({ currentTarget }) => {
            set(currentTarget.value || undefined);
            setCaret(currentTarget.selectionStart ?? undefined);
          }}
          onKeyUp={({ currentTarget }) => currentTarget.selectionStart === caret || setCaret(undefined)}
          onClick={() => setCaret(undefined)}
          onBlur={() => setCaret(undefined)}
        />
      </Combobox.Target>
      <Combobox.Dropdown>
        <Combobox.Options aria-label="Suggestions" mah={220} style={{ overflowY: "auto" }}>
          {names.map((name) => (
            <Combobox.Option key={name} value={name} ff="monospace">
              {name}
            </Combobox.Option>
          ))}
        </Combobox.Options>
      </Combobox.Dropdown>
    </Combobox>
  );
}
