import { useSignal } from "@preact/signals";
import type { Compatibility, RegisteredSchema, SubjectReport } from "../../../client/index.ts";
import type { SchemaAnswer } from "../../api/messages.ts";
import { change } from "../parts/change.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, FieldGroup, optionsOf, useForm } from "../parts/field.tsx";
import { toast } from "../parts/toast.tsx";
import { messageOf, post } from "../shell/requests.ts";
import { links } from "../shell/route.ts";

export const FORMATS = { "json-schema": "JSON Schema", protobuf: "Protobuf" };

export const COMPATIBILITIES: Readonly<Record<Compatibility, string>> = {
  backward: "Readers with a new version can read old records.",
  forward: "Readers with an old version can read new records.",
  full: "Readers with any version can read all records.",
  none: "Every change is allowed, even one that breaks readers.",
};

/** @param base the version with which the form begins */
export const registerSchema = (base?: SchemaAnswer): void => openDialog(<RegisterSchema base={base} />);

const formOf = ({
  subject = "",
  format = "json-schema",
  message = "",
  definition = "",
}: Partial<SchemaAnswer> = {}) => ({
  subject,
  format,
  message,
  definition,
});

function RegisterSchema({ base }: { readonly base: SchemaAnswer | undefined }) {
  const [form, bind] = useForm(() => formOf(base));
  const isReady = form.subject !== "" && form.definition !== "";
  const register = async (): Promise<RegisteredSchema> => {
    const schema = await post<RegisteredSchema>("/schemas", form);
    toast(
      `Version ${schema.version} of ${schema.subject} ${schema.isNew ? "was registered" : "has this schema already"}`,
    );
    return schema;
  };
  return (
    <Dialog title={base ? `Register a version of ${base.subject}` : "Register a schema"} wide>
      <FieldGroup title="Schema">
        {base === undefined && <Field label="Subject" {...bind("subject")} />}
        <Field label="Format" options={FORMATS} {...bind("format")} />
        {form.format === "protobuf" && (
          <Field label="Message" note="Needed if the file has several" {...bind("message")} />
        )}
      </FieldGroup>
      <Field
        label="Definition"
        rows={12}
        note="A registered version cannot be changed or deleted."
        {...bind("definition")}
      />
      <Check form={form} isReady={isReady} />
      <ActionRow
        action="Register the schema"
        isReady={isReady}
        run={register}
        destination={({ subject, version }) => links.schema(subject, version)}
      />
    </Dialog>
  );
}

function verdictOf({ version, isCompatible, compatibility, problems }: SubjectReport): string {
  if (version === undefined) return "The schema is valid, and the first of its subject.";
  const verdict =
    `The schema ${isCompatible ? "keeps" : "does not keep"} the ` +
    `compatibility “${compatibility}” with version ${version}.`;
  return [verdict, ...problems.map(({ path, reason }) => `${path}: ${reason}`)].join("\n");
}

/** The verdict disappears when the form changes. */
function Check({ form, isReady }: { readonly form: object; readonly isReady: boolean }) {
  const checked = useSignal({ form: {}, isGood: false, text: "" });
  const check = async (): Promise<void> => {
    checked.value = await post<SubjectReport>("/schemas/check", form).then(
      (report) => ({ form, isGood: report.isCompatible, text: verdictOf(report) }),
      (thrown) => ({ form, isGood: false, text: messageOf(thrown) }),
    );
  };
  return (
    <>
      <button type="button" disabled={!isReady} onClick={() => void check()}>
        Check only
      </button>
      {checked.value.form === form && (
        <p class={checked.value.isGood ? "note" : "note bad"} role="status">
          {checked.value.text}
        </p>
      )}
    </>
  );
}

export const changeCompatibility = (schema: SchemaAnswer, onChange: () => void): void =>
  openDialog(<ChangeCompatibility schema={schema} onChange={onChange} />);

function ChangeCompatibility({
  schema: { subject, compatibility },
  onChange,
}: {
  readonly schema: SchemaAnswer;
  readonly onChange: () => void;
}) {
  const [form, bind] = useForm(() => ({ subject, compatibility }));
  return (
    <Dialog title={`Change the compatibility of ${subject}`}>
      <Field
        label="Later versions must keep"
        options={optionsOf(Object.keys(COMPATIBILITIES))}
        note={COMPATIBILITIES[form.compatibility]}
        {...bind("compatibility")}
      />
      <ActionRow
        action="Change the compatibility"
        run={change("/schemas/update", form, `The compatibility of ${subject} was changed`, onChange)}
      />
    </Dialog>
  );
}
