#!/bin/sh
# Makes the key stores of access.test.ts with OpenSSL and Java's keytool. The keys protect nothing.
set -eu
cd "$(dirname "$0")"
rm -f ./*.pem ./*.key ./*.jks ./*.p12

# Usage: certify NAME KEY_TYPE [OPTION...]
certify() {
  name=$1 type=$2
  shift 2
  openssl req -x509 -newkey "$type" -nodes -days 36500 -subj "/CN=$name" -keyout "$name.key" -out "$name.pem" "$@" 2>/dev/null
}
openssl ecparam -name prime256v1 -out curve.pem
certify ca rsa:2048
certify other-ca ec:curve.pem
certify issuer ec:curve.pem -CA ca.pem -CAkey ca.key
for name in server ec; do
  certify $name ec:curve.pem -CA issuer.pem -CAkey issuer.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost
done
certify rsa rsa:2048 -CA issuer.pem -CAkey issuer.key -addext basicConstraints=CA:FALSE
openssl pkcs8 -topk8 -in ec.key -passout pass:key-secret | cat - ec.pem issuer.pem >ec-encrypted.pem

old=-J-Dkeystore.pkcs12.legacy
trust() { keytool -importcert -noprompt -file ca.pem -storepass store-secret "$@" 2>/dev/null; }
trust -storetype JKS -keystore trust.jks
trust -storetype PKCS12 -keystore trust.p12
trust -storetype PKCS12 -keystore trust-java8.p12 $old
# Usage: convert NAME OPTION...
convert() {
  name=$1
  shift
  openssl pkcs12 -export -name client -inkey "$name.key" -in "$name.pem" -certfile issuer.pem -passout pass:store-secret -out both.p12
  keytool -importkeystore -srckeystore both.p12 -srcstorepass store-secret -srcalias client -deststorepass store-secret "$@" 2>/dev/null
}
convert ec -deststoretype JKS -destkeystore ec.jks -destkeypass key-secret
convert ec -deststoretype PKCS12 -destkeystore ec.p12
convert rsa -deststoretype PKCS12 -destkeystore rsa-java8.p12 $old

# The password of these is not ASCII. Its last byte in UTF-8 is a space in ISO 8859-1.
export LC_ALL=C.UTF-8
accents=secret-Schlüssel-voilà
pack() { openssl pkcs12 -export -passout "pass:$accents" "$@"; }
own='-inkey ec.key -in ec.pem -certfile issuer.pem'
pack $own -out accents.p12
pack $own -legacy -out accents-legacy.p12
pack $own -certpbe PBE-SHA1-3DES -out accents-mixed.p12
pack -nokeys -in ca.pem -out accents-trust.p12
openssl pkcs12 -export $own -passout pass:secret-ключ-🔑 -out cyrillic.p12
openssl pkcs8 -topk8 -in ec.key -passout "pass:$accents" | cat - ec.pem issuer.pem >accents.pem
keytool -importcert -noprompt -file ca.pem -storetype JKS -keystore accents-trust.jks -storepass "$accents" 2>/dev/null
keytool -importkeystore -srckeystore ec.p12 -srcstorepass store-secret -srcalias client -deststoretype JKS \
  -destkeystore accents.jks -deststorepass "$accents" -destkeypass "$accents" 2>/dev/null

rm both.p12 curve.pem ca.key other-ca.key issuer.key rsa.key rsa.pem
for type in jks:JKS p12:PKCS12; do
  for name in ec rsa-java8; do
    keytool -importkeystore -srckeystore $name.p12 -srcstorepass store-secret -srcalias client -destalias $name \
      -destkeystore "two-keys.${type%:*}" -deststoretype "${type#*:}" -deststorepass store-secret 2>/dev/null
  done
done
