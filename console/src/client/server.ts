export const IS_PORTAL = import.meta.env.BASE_URL === "/portal/";

/** What messages call the server. The portal's visitors know no control plane. */
export const SERVER = IS_PORTAL ? "The portal" : "The control plane";
