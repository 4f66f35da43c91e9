import type { Application } from "@admin/application_pb";
import { ConsumerService } from "@portal/consumer_pb";
import { useOutletContext } from "react-router";
import { usePages } from "@/client/calls";

/** Reads the visitor's applications. */
export function useApplications() {
  const query = usePages(ConsumerService.method.listApplications, { pageSize: 500 }, (page) => page.applications);
  return { ...query, data: query.data?.toSorted((a, b) => a.name.localeCompare(b.name)) };
}

/** Returns the application of the screen. */
export function useApplication(): Application {
  return useOutletContext();
}
