import { Group, NativeSelect, Switch, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { getIn } from "@/editor/json";
import { Disclosure, Settings } from "@/screens/api/design/Settings";
import { settingsOf } from "@/screens/api/design/setting";
import { TagMatchField } from "@/screens/api/design/TagMatchField";
import { UploadButton } from "@/ui/UploadButton";

const [own, acme, dns] = [settingsOf("certificate"), settingsOf("acme"), settingsOf("acme_dns")];
const PEM = { kind: "multiline" } as const;
const SCOPE = [own("hosts", "Hosts"), own("tags", "Sharding tags"), own("api", "API")];
const PAIR = [own("certificate", "Certificate chain", PEM), own("key", "Private key", PEM)];
const AUTHORITY = [
  acme("directory", "Directory", { placeholder: "https://acme-v02.api.letsencrypt.org/directory" }),
  acme("email", "E-mail address"),
  acme("termsOfServiceAgreed", "I agree to the terms of service"),
];
const ADVANCED = [acme("profile", "Profile"), acme("trustedCertificates", "Trusted certificates", PEM)];
const EXTERNAL_ACCOUNT = [acme("externalAccount.keyId", "Key ID"), acme("externalAccount.secret", "HMAC key")];
const DELAY = dns("propagationDelay", "Propagation delay (s)");
const PROVIDERS = {
  rfc2136: [
    dns("rfc2136.server", "Name server"),
    dns("rfc2136.zone", "Zone"),
    dns("rfc2136.keyName", "Key name"),
    dns("rfc2136.algorithm", "Algorithm"),
    dns("rfc2136.secret", "TSIG key"),
    DELAY,
  ],
  webhook: [dns("webhook.url", "URL"), dns("webhook.secret", "Bearer token"), DELAY],
};
const SOURCES = [
  { value: "pair", label: "Upload, or read from a secret provider" },
  { value: "http", label: "ACME, validated over HTTP" },
  { value: "rfc2136", label: "ACME, validated by DNS updates" },
  { value: "webhook", label: "ACME, validated by a DNS webhook" },
];

export function CertificateFields(): ReactNode {
  const { document, set, isReadOnly } = useEditor();
  const provider = (["rfc2136", "webhook"] as const).find((name) => getIn(document, ["acme", "dns", name]));
  const change = (source: string) => {
    for (const field of ["certificate", "key"]) set([field], undefined);
    set(["acme"], source === "pair" ? undefined : (document.acme ?? {}));
    if (source !== "pair") set(["acme", "dns"], source === "http" ? undefined : { [source]: {} });
  };
  return (
    <>
      <Settings path={[]} settings={SCOPE} />
      <TagMatchField path={[]} />
      <NativeSelect
        label="Source"
        data={SOURCES}
        disabled={isReadOnly}
        value={document.acme ? (provider ?? "http") : "pair"}
        onChange={(event) => change(event.currentTarget.value)}
      />
      {document.acme ? <AcmeFields provider={provider} /> : <PairFields />}
    </>
  );
}

function PairFields(): ReactNode {
  const { set, isReadOnly } = useEditor();
  return (
    <>
      {!isReadOnly && (
        <Group>
          <UploadButton onText={(text) => set(["certificate"], text)}>Choose the chain</UploadButton>
          <UploadButton onText={(text) => set(["key"], text)}>Choose the key</UploadButton>
          <Text size="sm">For a .pfx file, use the command tidegate certificate upload.</Text>
        </Group>
      )}
      <Settings path={[]} settings={PAIR} />
    </>
  );
}

function AcmeFields({ provider }: { provider?: keyof typeof PROVIDERS }): ReactNode {
  const { document, set, isReadOnly } = useEditor();
  const hasExternalAccount = Boolean(getIn(document, ["acme", "externalAccount"]));
  return (
    <>
      <Settings path={["acme"]} settings={AUTHORITY} />
      {provider && <Settings path={["acme", "dns"]} settings={PROVIDERS[provider]} />}
      <Switch
        label="Bind an external account"
        disabled={isReadOnly}
        checked={hasExternalAccount}
        onChange={(event) => set(["acme", "externalAccount"], event.currentTarget.checked ? {} : undefined)}
      />
      {hasExternalAccount && <Settings path={["acme"]} settings={EXTERNAL_ACCOUNT} />}
      <Disclosure title="Advanced" path={["acme", "trustedCertificates"]}>
        <Settings path={["acme"]} settings={ADVANCED} />
      </Disclosure>
    </>
  );
}
