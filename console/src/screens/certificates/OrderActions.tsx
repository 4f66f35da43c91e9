import { CertificateService, RevocationReason } from "@admin/certificate_pb";
import { NativeSelect, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useWrite } from "@/client/calls";
import { ActionButton } from "@/ui/ActionButton";
import { FormDialog } from "@/ui/dialogs";

const REASONS = [
  { value: `${RevocationReason.UNSPECIFIED}`, label: "None" },
  { value: `${RevocationReason.KEY_COMPROMISE}`, label: "Key compromise" },
  { value: `${RevocationReason.AFFILIATION_CHANGED}`, label: "Affiliation changed" },
  { value: `${RevocationReason.SUPERSEDED}`, label: "Superseded" },
  { value: `${RevocationReason.CESSATION_OF_OPERATION}`, label: "Cessation of operation" },
];

/** Renews and revokes a certificate that is ordered by ACME. */
export function OrderActions({ certificate, denied }: { certificate: string; denied?: string }): ReactNode {
  const [isRevoking, setRevoking] = useState(false);
  const renew = useWrite(CertificateService.method.renewCertificate, { success: "Order started" });
  return (
    <>
      <ActionButton
        variant="default"
        denied={denied}
        loading={renew.isPending}
        onClick={() => renew.mutate({ certificate })}
      >
        Renew
      </ActionButton>
      <ActionButton variant="default" denied={denied} onClick={() => setRevoking(true)}>
        Revoke
      </ActionButton>
      {isRevoking && <RevokeDialog certificate={certificate} onClose={() => setRevoking(false)} />}
    </>
  );
}

function RevokeDialog({ certificate, onClose }: { certificate: string; onClose(): void }): ReactNode {
  const revoke = useWrite(CertificateService.method.revokeCertificate, {
    success: "Certificate revoked",
    inlineError: true,
    onSuccess: onClose,
  });
  return (
    <FormDialog
      title="Revoke the certificate?"
      action="Revoke"
      isDangerous
      write={revoke}
      onSubmit={(values) => revoke.mutate({ certificate, reason: Number(values.get("reason")) })}
      onClose={onClose}
    >
      <Text size="sm">This cannot be undone. Edges serve the revoked certificate until its replacement is issued.</Text>
      <NativeSelect name="reason" label="Reason" data={REASONS} />
    </FormDialog>
  );
}
