import { ApiService } from "@admin/api_pb";
import { ScoreService } from "@admin/score_pb";
import type { ReactNode } from "react";
import { useRead, useWrite } from "@/client/calls";
import { manifest } from "@/editor/useDraft";
import { useApi } from "@/screens/api/context";
import { isOpenapi } from "@/screens/apis/openapi";
import { confirm } from "@/ui/dialogs";
import { Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { UploadButton } from "@/ui/UploadButton";
import { Details } from "@/ui/values";
import { counts, Score } from "./parts";
import { Report } from "./Report";

export function Component(): ReactNode {
  const { api, rights } = useApi();
  const query = useRead(ScoreService.method.getScore, { api: api.id });
  const write = useWrite(ApiService.method.apply, { success: ({ results }) => `${results[0]?.name} stored` });
  const upload = (content: string, file: string) => {
    // The names of pages are unique in the environment.
    const document = {
      name: `${api.name} ${file}`,
      api: api.id,
      type: isOpenapi(content) ? "openapi" : "asyncapi",
      content,
    };
    const onConfirm = () =>
      write.mutate({ textDocuments: [{ name: file, text: manifest("Page", { document, etag: "" }) }] });
    if (!query.data?.documents.some(({ name, pageId }) => pageId && name === document.name)) return onConfirm();
    confirm({ title: `Replace ${document.name}?`, message: "Its content is lost.", action: "Replace", onConfirm });
  };
  return (
    <QueryState query={query}>
      {(report) => (
        <>
          <Section
            title="Score"
            description={`The mean of the definition and its OpenAPI and AsyncAPI pages.${report.minimumScore > 0 ? ` A deployment needs ${report.minimumScore} %.` : ""}`}
            actions={
              <>
                <Score summary={report.summary} minimum={report.minimumScore} />
                <UploadButton denied={rights.denied("DOCUMENTATION", "C")} loading={write.isPending} onText={upload}>
                  Upload a page
                </UploadButton>
              </>
            }
          >
            <Details items={counts(report.summary)} />
          </Section>
          <Report report={report} hasLinks />
        </>
      )}
    </QueryState>
  );
}
