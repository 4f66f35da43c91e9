/** The URLs and types of uploaded files. */

import type { Media } from "@admin/media_pb";

export function mediaUrl(environment: string, hash: string): string {
  return `/management/organizations/DEFAULT/environments/${encodeURIComponent(environment)}/portal/media/${encodeURIComponent(hash)}`;
}

/** The types that the node lets a browser show. */
export const IMAGE_TYPES = ["png", "jpeg", "gif", "webp", "avif", "bmp"].map((type) => `image/${type}`);

export function isImage({ contentType }: Media): boolean {
  return IMAGE_TYPES.includes(contentType);
}
