/** Reads pages in the visitor's language. */

import { useLocalStorage } from "@mantine/hooks";
import { CatalogueService } from "@portal/catalogue_pb";
import { useRead } from "@/client/calls";
import { useUrlState } from "@/ui/paths";

/** The language of the URL, or else the last choice, or else the browser's. Empty stands for a page's own. */
export function useLanguage(): [string, (language: string) => void] {
  const [url, update] = useUrlState({ language: "" });
  const [stored, store] = useLocalStorage({
    key: "portal-language",
    defaultValue: navigator.language.slice(0, 2),
    getInitialValueInEffect: false,
  });
  const choose = (language: string) => {
    store(language);
    update({ language }, { replace: true });
  };
  const language = (url.language || stored).toLowerCase();
  return [/^[a-z]{2}$/.test(language) ? language : "", choose];
}

/** `api` is empty for the portal's own pages. */
export function usePageList(api: string) {
  const [language] = useLanguage();
  return useRead(CatalogueService.method.listPages, { api, language });
}

/** Reads nothing if `page` is empty. */
export function usePage(api: string, page: string, keepPrevious = false) {
  const [language] = useLanguage();
  return useRead(CatalogueService.method.getPage, { api, page, language }, { enabled: page !== "", keepPrevious });
}
