/** The parts of the viewers' bundles that the portal uses. They come without types. */

declare module "swagger-ui-dist/oauth2-redirect.js" {}

declare module "swagger-ui-dist/swagger-ui-bundle.js" {
  export default function SwaggerUi(options: object): { initOAuth(options: object): void };
}

declare module "redoc/bundles/redoc.standalone.js" {
  const Redoc: {
    init(document: object, options: object, element: Element, onLoaded: (error?: Error) => void): void;
  };
  export default Redoc;
}
