import type { Application } from "@admin/application_pb";
import { Textarea, TextInput } from "@mantine/core";
import type { ReactNode } from "react";

export function ApplicationFields({ application }: { application?: Application }): ReactNode {
  return (
    <>
      <TextInput name="name" label="Name" required maxLength={128} defaultValue={application?.name} data-autofocus />
      <Textarea name="description" label="Description" rows={2} defaultValue={application?.description} />
      <TextInput
        name="clientId"
        label="Client ID"
        description="Only for JWT and OAuth2 plans: the client ID in your tokens"
        defaultValue={application?.clientId}
      />
      <Textarea
        name="clientCertificate"
        label="Client certificate"
        description="Only for mutual TLS plans: PEM, without the private key"
        rows={application?.clientCertificate ? 8 : 2}
        spellCheck={false}
        defaultValue={application?.clientCertificate}
      />
    </>
  );
}

export function applicationOf(values: FormData) {
  const text = (name: string) => String(values.get(name)).replaceAll("\r\n", "\n");
  return {
    name: text("name").trim(),
    description: text("description"),
    clientId: text("clientId").trim(),
    clientCertificate: text("clientCertificate"),
  };
}
